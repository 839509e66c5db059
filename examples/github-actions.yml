# Tests your software in a cluster on every push. Copy this file to .github/workflows/cluster.yml.
# This workflow has not yet been tested on GitHub itself.
name: cluster
on: push
jobs:
  cluster:
    runs-on: ubuntu-latest
    # The sandbox is a nested container, so the job container must be privileged.
    container:
      image: node:26-bookworm
      options: --privileged
      # The sandbox needs storage outside the job container's filesystem.
      volumes: ['lab:/lab']
    env: { XDG_STATE_HOME: /lab/state, XDG_CACHE_HOME: /lab/cache }
    steps:
      - uses: actions/checkout@v4
      # Build this tarball with `npm pack` in a clone of lab, and commit it to your repository.
      - run: npm install --global ./cluster-lab-2.2.0.tgz
      # The images take minutes to build. Bump the number in the cache keys to pick up Debian updates.
      - uses: actions/cache/restore@v4
        id: images
        with:
          path: /lab/cache
          key: lab-1-${{ hashFiles('cluster-lab-*.tgz') }}-${{ hashFiles('lab.yaml') }}
          restore-keys: lab-1-${{ hashFiles('cluster-lab-*.tgz') }}-
      - run: lab sandbox up
      - uses: actions/cache/save@v4
        if: steps.images.outputs.cache-hit != 'true'
        with:
          path: /lab/cache
          key: ${{ steps.images.outputs.cache-primary-key }}
      # Each file in test/ gets a fresh cluster.
      - run: lab test --junit results.xml
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: lab-report
          path: |
            lab-report/
            results.xml
