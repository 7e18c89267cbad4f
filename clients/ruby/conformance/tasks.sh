# shellcheck shell=bash
# For clients/conformance/tool.sh.

task_missing() { absent ruby gem bundle puma rubocop git; }

task_format() { rubocop --cache false --autocorrect; }

task_lint() { rubocop --cache false; }

# Bundler installs from a repository in which the library is a subfolder, as it is in ours.
install_from_git() {
    mkdir -p repository/clients
    cp -r "$LIBRARY" repository/clients/ruby
    git -C repository init --quiet
    git -C repository add .
    git -C repository -c user.name=test -c user.email=test@example.com \
        commit --quiet --no-gpg-sign -m copy
    readme_block ruby 1 | sed "s|/path/to/the/clone|$PWD/repository|" >Gemfile
    export BUNDLE_PATH=$PWD/bundle BUNDLE_USER_HOME=$PWD/bundle BUNDLE_SILENCE_ROOT_WARNING=1
    bundle install --quiet
    bundle exec ruby -e 'require "grapevine"; Grapevine::Client.new.close'
}

task_install() {
    gem build --quiet grapevine.gemspec --output "$OUTSIDE/grapevine.gem"
    cp conformance/{driver,library_test}.rb examples/chat.rb "$OUT"
    cd "$OUTSIDE" || exit
    gem install --quiet --local --no-document --install-dir "$OUT/gems" grapevine.gem
    (install_from_git)
    readme_block ruby 3 >"$OUT/config.ru"
    readme_block ruby 4 >"$OUT/puma.rb"
    readme_block ruby 5 >"$OUT/caller.rb"
    readme_block ruby 2 >"$OUT/hello.rb"
    # The colon keeps the gems of the system.
    local gems=(env -C "$OUT" "GEM_PATH=$OUT/gems:")
    program driver-ruby "${gems[@]}" ruby -w driver.rb
    program readme-ruby "${gems[@]}" ruby -w hello.rb
    program server-ruby "${gems[@]}" puma --config puma.rb --bind tcp://127.0.0.1:0
    program caller-ruby "${gems[@]}" ruby -w caller.rb
    program own-test "${gems[@]}" ruby -w library_test.rb
    program chat "${gems[@]}" ruby -w chat.rb
}
