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
  "@kubernetes/client-node": 2.0.1
  "@nats-io/jetstream": 3.4.0
  "@nats-io/nkeys": 2.0.3
  "@nats-io/services": 3.0.0-25
  "@nats-io/transport-node": 3.4.0
  "@noble/curves": 2.5.1
  "@opentelemetry/api": 1.10.0
  "@opentelemetry/sdk-node": 0.302.0
  "@peculiar/x509": 3.1.0
  "@scure/base": 2.4.0
  "@types/ssh2": 1.15.6
  age-encryption: 0.3.1
  ajv: 8.20.0
  commander: 15.1.0
  csv-parse: 7.0.3
  diff: 9.0.0
  esbuild: 0.28.2
  fast-check: 4.11.0
  fastify: 5.12.8
  fastq: 1.20.3
  ioredis: 6.0.0
  jose: 6.2.18
  lru-cache: 11.6.6
  micro-key-producer: 0.8.6
  mongodb: 7.9.0
  openid-client: 6.9.1
  pino: 10.4.0
  prom-client: 15.1.3
  reflect-metadata: 0.2.2
  ssh2: 1.17.0
  string-width: 8.2.1
  tar-stream: 3.2.2
  yaml: 2.9.1
  zod: 4.6.7
# @nats-io/services pins an older nats-core; two copies of it do not recognize each other's errors.
overrides:
  "@nats-io/nats-core": 3.4.0
allowBuilds:
  cpu-features: false
  esbuild: false
  protobufjs: false
  ssh2: false
# The "prepare" script is only for npm, because it runs pnpm.
ignoreScripts: true
pmOnFail: ignore
