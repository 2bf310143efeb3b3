runtime:
  name: nodejs
  options:
    # The build compiles the pack. Compiling it at each start would double its load time.
    typescript: false
description: Refuses changes that would put a prox-ops cluster at risk
version: 0.12.0-dev
