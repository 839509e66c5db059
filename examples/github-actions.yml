# Tests your software in a cluster, for each push. Copy this file to .github/workflows/cluster.yml.
# Not run on GitHub yet.
name: cluster
on: push
jobs:
  cluster:
    runs-on: ubuntu-latest
    # lab starts a container of its own, so this one is privileged.
    container:
      image: node:22-bookworm
      options: --privileged
      # lab's container needs a directory that is not in the file system of another container.
      volumes: ['lab:/lab']
    env: { XDG_STATE_HOME: /lab/state, XDG_CACHE_HOME: /lab/cache }
    steps:
      - uses: actions/checkout@v4
      # `npm pack` in a clone of lab makes this file. Add it to your repository.
      - run: npm install --global ./cluster-lab-1.2.0.tgz
      # The images take minutes to build. Change the number in the keys to get the updates of Debian.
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
