packages:
  - packages/*
  - services/*
  - test
  - test/support
# test/support uses the packages whose tests use it. Nothing is built, so their order doesn't matter.
ignoreWorkspaceCycles: true
# The versions every workspace package uses, in one place.
catalog:
  "@hpke/core": 1.10.1
  "@kubernetes/client-node": 2.0.3
  "@nats-io/jetstream": 3.5.0
  "@nats-io/nkeys": 2.1.0
  "@nats-io/services": 3.0.0-25
  "@nats-io/transport-node": 3.5.0
  "@noble/curves": 2.5.2
  "@opentelemetry/api": 1.10.0
  "@opentelemetry/sdk-node": 0.303.0
  "@peculiar/x509": 3.1.1
  "@scure/base": 2.5.1
  "@types/ssh2": 1.15.6
  age-encryption: 0.3.1
  ajv: 8.21.0
  commander: 15.1.0
  csv-parse: 7.0.3
  diff: 10.0.1
  esbuild: 0.28.2
  fast-check: 5.0.1
  fastify: 5.12.10
  fastq: 1.20.5
  ioredis: 6.2.0
  jose: 6.3.3
  lru-cache: 11.6.12
  micro-key-producer: 0.8.6
  mongodb: 8.0.0
  openid-client: 6.9.1
  pino: 10.4.0
  prom-client: 15.1.3
  reflect-metadata: 0.2.2
  socks: 2.8.11
  ssh2: 2.0.0
  string-width: 9.0.0
  tar-stream: 3.3.0
  yaml: 2.9.1
  zod: 4.7.3
# @nats-io/services pins an older nats-core; two copies of it do not recognize each other's errors.
overrides:
  "@nats-io/nats-core": 3.5.0
allowBuilds:
  cpu-features: false
  esbuild: false
  protobufjs: false
  ssh2: false
# The "prepare" script is only for npm, because it runs pnpm.
ignoreScripts: true
pmOnFail: ignore
