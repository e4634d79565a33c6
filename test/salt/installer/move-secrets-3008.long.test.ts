import { describeMovingSecrets } from './move-secrets.ts';

await describeMovingSecrets('3008', 'pillar_roots');
