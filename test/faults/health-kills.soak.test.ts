import { testSustainedFaults } from './sustained-faults.ts';

const targets = ['nats', 'redis', 'crypto-kms', 'audit-sink', 'pillar-api'];
testSustainedFaults(targets.map((target) => ({ kind: 'kill', target })));
