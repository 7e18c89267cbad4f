# A tag such as v1.2.3 makes a release with the packages, the image and the libraries for Python
# and Node, and pushes the image to the registry of the repository.
name: release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  packages:
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    container:
      image: debian:12
      options: --privileged --init
    env:
      LANG: C.UTF-8
    steps:
      - name: Install what the actions need
        run: |
          apt-get update
          apt-get install --yes --no-install-recommends ca-certificates git python3-pip
          git config --system --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@v7
      - run: ./dev package image
      - name: Check that the tag names the version of the program
        run: test "$(build/release/grapevine --version)" = "grapevine ${GITHUB_REF_NAME#v}"
      - name: Pack the libraries
        run: |
          python3 -m pip wheel --no-deps --wheel-dir build/packages ./clients/python
          cd clients/typescript
          npm ci
          npm pack --pack-destination ../../build/packages
      - uses: actions/upload-artifact@v7
        with:
          name: packages
          path: build/packages
          if-no-files-found: error

  release:
    needs: packages
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      contents: write
      packages: write
    steps:
      - uses: actions/download-artifact@v8
        with:
          name: packages
      # Before the release, because only this step can be repeated.
      - name: Push the image
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          version=${GITHUB_REF_NAME#v}
          image=ghcr.io/${GITHUB_REPOSITORY,,}:$version
          docker load --input "grapevine-$version-image-amd64.tar"
          docker tag "localhost/grapevine:$version" "$image"
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          docker push "$image"
      - name: Attach the packages and their checksums
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: |
          rm -f SHA256SUMS
          sha256sum -- grapevine* > SHA256SUMS
          gh release create "$GITHUB_REF_NAME" --verify-tag --notes "See CHANGELOG.md." -- grapevine* SHA256SUMS
