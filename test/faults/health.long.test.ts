import { testSustained } from './health.ts';

testSustained([{ kind: 'obstruct', target: 'inventory' }]);
