name: prox-ops-backend
description: The S3 bucket that keeps the state of prox-ops stacks
# `npm ci` and `npm run build` compile it.
main: ../build/backend/index.js
runtime:
  name: nodejs
  options:
    typescript: false
