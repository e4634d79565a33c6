import { describeMovingSecrets } from './move-secrets.ts';

await describeMovingSecrets('3007', 'pillar_roots');
