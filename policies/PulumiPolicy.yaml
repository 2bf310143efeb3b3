runtime: nodejs
description: Refuses changes that would put a prox-ops cluster at risk
version: 0.12.0-dev
