import { testSustained } from './health.ts';

const targets = ['nats', 'redis', 'crypto-kms', 'audit-sink', 'pillar-api'];
testSustained(targets.map((target) => ({ kind: 'kill', target })));
