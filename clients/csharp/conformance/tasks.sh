# shellcheck shell=bash
# For clients/conformance/tool.sh. The programs run on Mono; with GRAPEVINE_CLIENTS=all on .NET.

API=/usr/lib/mono/4.7.1-api
SDK=$TOOLS/dotnet-8.0.408
export DOTNET_ROOT=$SDK/lib/dotnet DOTNET_CLI_HOME=$OUTSIDE NUGET_PACKAGES=$OUTSIDE/.packages
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1 DOTNET_CLI_WORKLOAD_UPDATE_NOTIFY_DISABLE=1
export DOTNET_GENERATE_ASPNET_CERTIFICATE=false DOTNET_SYSTEM_GLOBALIZATION_INVARIANT=1
export MSBUILDDISABLENODEREUSE=1 UseSharedCompilation=false TreatWarningsAsErrors=true

has_dotnet() { [[ ${GRAPEVINE_CLIENTS:-} == all ]]; }

dotnet() {
    [[ -x $DOTNET_ROOT/dotnet ]] || micromamba create --quiet --yes --prefix "$SDK" \
        --channel conda-forge dotnet-sdk=8.0.408 dotnet-aspnetcore=8.0.15
    "$DOTNET_ROOT/dotnet" "$@"
}

compile() { mcs -langversion:7.2 -warnaserror -warn:4 -codepage:utf8 "$@"; }

# Mono's facade of .NET Standard 2.0 forwards to the API of .NET Framework 4.7.1.
compile_library() {
    compile -nostdlib -noconfig "-lib:$API" "-r:$API/Facades/netstandard.dll" \
        "-r:$API/mscorlib.dll,$API/System.dll,$API/System.Core.dll" \
        -target:library -optimize "$@" "$LIBRARY"/src/*.cs
}

# Copies the library to $OUTSIDE, and makes the folder `feed` there the only source of packages.
leave_checkout() {
    cd "$OUTSIDE" || exit
    cp -r "$LIBRARY" library
    mkdir feed
    echo '<configuration><packageSources><clear /><add key="feed" value="feed" />
        </packageSources></configuration>' >nuget.config
}

task_missing() {
    absent mcs mono nuget openssl
    [[ -d $API ]] || echo mono-devel
    if has_dotnet; then absent micromamba; fi
}

task_format() { dotnet format whitespace --folder; }

task_lint() {
    if grep -rnE --include='*.cs' '.{101}' src examples conformance; then return 1; fi
    compile_library "-out:$OUTSIDE/lint.dll" "-doc:$OUTSIDE/lint.xml" -nowarn:1591
    has_dotnet || return 0
    leave_checkout
    dotnet format whitespace library --folder --verify-no-changes
    dotnet format library --verify-no-changes
}

install_for_mono() {
    local name
    compile_library -out:Grapevine.Client.dll
    echo '<package><metadata><id>Grapevine.Client</id><version>0.9.0</version>
        <authors>test</authors><description>For Mono</description></metadata>
        <files><file src="Grapevine.Client.dll" target="lib/net471" /></files>
        </package>' >mono.nuspec
    export HOME=$OUTSIDE XDG_CONFIG_HOME=$OUTSIDE XDG_DATA_HOME=$OUTSIDE
    nuget pack mono.nuspec -OutputDirectory feed -NonInteractive
    nuget install Grapevine.Client -Source "$PWD/feed" -OutputDirectory got -NoCache -NonInteractive
    cp got/Grapevine.Client.0.9.0/lib/net471/Grapevine.Client.dll "$OUT/bin"
    readme_block csharp 4 >readme-csharp.cs
    readme_block csharp 5 >server-csharp.cs
    readme_block csharp 6 >caller-csharp.cs
    for name; do
        compile "-r:$OUT/bin/Grapevine.Client.dll" -r:Mono.Posix,System.Net.Http \
            "-out:$OUT/bin/$name.exe" "$name"*.cs
        program "$name" mono "$OUT/bin/$name.exe"
    done
    program server-csharp mono "$OUT/bin/server-csharp.exe" 127.0.0.1 0
}

# dotnet_program NAME LIBRARY ARGUMENT...
dotnet_program() {
    program "$1" env DOTNET_SYSTEM_GLOBALIZATION_INVARIANT=1 DOTNET_EnableDiagnostics=0 \
        ASPNETCORE_URLS=http://127.0.0.1:0 "ASPNETCORE_CONTENTROOT=$OUT" \
        "$DOTNET_ROOT/dotnet" "${@:2}"
}

shop() {
    local hello='app.MapGet("/", () => "hello");'
    readme_block csharp 2 |
        replace 'Name = "web"' 'Name = Environment.GetEnvironmentVariable("SERVICE")' |
        replace "$hello" "$hello"' app.MapPost("/", new Orders(client).Handle);'
}

install_newest_adapter() {
    local version=10.0.12
    local runtime=$TOOLS/dotnet-runtime-$version
    [[ -x $runtime/lib/dotnet/dotnet ]] || micromamba create --quiet --yes --prefix "$runtime" \
        --override-channels --channel conda-forge "dotnet-runtime=$version"
    DOTNET_ROOT=$runtime/lib/dotnet dotnet_program "other-adapter-dotnet-${version%%.*}" \
        --roll-forward LatestMajor "$OUT/bin/adapter-dotnet.dll"
}

# The analyzers run in each of these builds.
install_for_dotnet() {
    local name
    dotnet pack library --output feed
    readme_block csharp 1 >readme-csharp.cs
    readme_block csharp 2 >server-csharp.cs
    readme_block csharp 3 >caller-csharp.cs
    cp library/conformance/Adapter.cs adapter-dotnet.cs
    shop >shop-dotnet.cs
    cp library/conformance/Orders.cs shop-dotnet-orders.cs
    mkdir template
    echo '<Project Sdk="Microsoft.NET.Sdk"><PropertyGroup><TargetFramework>net8.0</TargetFramework>
        <OutputType>Exe</OutputType><UseAppHost>false</UseAppHost>
        <ImplicitUsings>enable</ImplicitUsings></PropertyGroup></Project>' >template/app.csproj
    (cd template && dotnet add package Grapevine.Client --source "$OUTSIDE/feed")
    for name in "$@" adapter-dotnet shop-dotnet; do
        mkdir -p "apps/$name"
        mv "$name"*.cs "apps/$name"
        cp template/app.csproj "apps/$name/$name.csproj"
        dotnet_program "$name" "$OUT/bin/$name.dll"
    done
    sed -i 's/Microsoft.NET.Sdk/&.Web/' apps/{server-csharp,shop-dotnet}/*.csproj
    cp library/conformance/HandlerTest.cs apps/own-test
    # One solution, because each start of MSBuild takes seconds.
    dotnet new sln --name all --no-update-check
    dotnet sln all.sln add apps/*/*.csproj
    dotnet build all.sln -maxCpuCount:1 --configuration Release "-property:OutDir=$OUT/bin/"

    # Programs for .NET 7 and older get the other target, so the tests run with both.
    mkdir -p "$OUT/standard"
    cp "$OUT"/bin/own-test.* "$NUGET_PACKAGES"/grapevine.client/*/lib/netstandard2.0/*.dll \
        "$OUT/standard"
    dotnet_program test-net "$OUT/bin/own-test.dll"
    dotnet_program test-standard "$OUT/standard/own-test.dll" --standard
    program own-test bash -c "$(printf '%q && %q' "$OUT/test-net" "$OUT/test-standard")"
    install_newest_adapter
}

task_install() {
    local names=(driver-csharp readme-csharp server-csharp caller-csharp own-test chat)
    leave_checkout
    mkdir -p "$OUT/bin"
    cp library/conformance/Driver.cs driver-csharp.cs
    cp library/conformance/LibraryTest.cs own-test.cs
    cp library/conformance/SavedListsTest.cs own-test-lists.cs
    cp library/conformance/PublishingTest.cs own-test-publishing.cs
    cp library/examples/Chat.cs chat.cs
    if has_dotnet; then install_for_dotnet "${names[@]}"; else install_for_mono "${names[@]}"; fi
}
