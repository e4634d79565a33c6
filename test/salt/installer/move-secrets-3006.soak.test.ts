import { describeMovingSecrets } from './move-secrets.ts';

await describeMovingSecrets('3006', 'pillar_roots');
