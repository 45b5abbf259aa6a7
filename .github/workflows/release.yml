# Publishes a tag's wheel, images and chart under this repository's name; see CONTRIBUTING.md.
# This workflow passes actionlint, but it has not run on GitHub yet.
name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

defaults:
  run:
    shell: bash

env:
  REGISTRY: ${{ vars.REGISTRY }}

jobs:
  names:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      version: ${{ steps.names.outputs.version }}
      image: ${{ steps.names.outputs.image }}
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - name: Check the tag and name the images
        id: names
        run: |
          version=$(sed -n 's/^__version__ = "\(.*\)"$/\1/p' fivenines_core/model/release.py)
          if [ "$GITHUB_REF_NAME" != "v$version" ]; then
            echo "::error::The tag is $GITHUB_REF_NAME, but fivenines_core/model/release.py has version $version."
            exit 1
          fi
          if [ -z "$REGISTRY" ]; then
            echo "::error::Set the repository variable REGISTRY, as CONTRIBUTING.md describes."
            exit 1
          fi
          echo "version=$version" >> "$GITHUB_OUTPUT"
          # An image's name may not have capital letters.
          echo "image=$REGISTRY/${GITHUB_REPOSITORY,,}" >> "$GITHUB_OUTPUT"

  test:
    needs: names
    uses: ./.github/workflows/ci.yml

  publish:
    needs: [names, test]
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: write
      packages: write
    env:
      VERSION: ${{ needs.names.outputs.version }}
      IMAGE: ${{ needs.names.outputs.image }}
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-python@v6
        with:
          python-version: "3.15"

      # Everything is built before anything is published, so that a failed build leaves no half of a release.
      - name: Build the wheel
        run: |
          make install
          .venv/bin/python -m pip wheel --no-build-isolation --no-deps --wheel-dir build/release .
      - name: Build the images
        run: |
          label=org.opencontainers.image.source=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY
          docker build --file deploy/Dockerfile --label "$label" --tag "$IMAGE:$VERSION" .
          docker build --file deploy/Dockerfile --label "$label" --target canary --tag "$IMAGE-canary:$VERSION" .
      - name: Package the chart
        run: |
          sed -i -E "s#(repository: )fivenines#\1$IMAGE#" deploy/chart/values.yaml
          helm package deploy/chart --version "$VERSION" --app-version "$VERSION" --destination build/release

      - name: Push the images and the chart
        env:
          TOKEN: ${{ github.token }}
        run: |
          docker login "$REGISTRY" --username "$GITHUB_ACTOR" --password-stdin <<< "$TOKEN"
          helm registry login "$REGISTRY" --username "$GITHUB_ACTOR" --password-stdin <<< "$TOKEN"
          docker push "$IMAGE:$VERSION"
          docker push "$IMAGE-canary:$VERSION"
          helm push "build/release/fivenines-$VERSION.tgz" "oci://$IMAGE/charts"
      - name: Create the release
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: |
          gh release create "v$VERSION" build/release/* --verify-tag --title "fivenines $VERSION" --notes-file - << END
          See the [changelog]($GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/v$VERSION/CHANGELOG.md).

          * Image: $IMAGE:$VERSION
          * Image for canaries: $IMAGE-canary:$VERSION
          * Helm chart: oci://$IMAGE/charts/fivenines
          END
