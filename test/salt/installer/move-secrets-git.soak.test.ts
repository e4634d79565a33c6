import { describeMovingSecrets } from './move-secrets.ts';

await describeMovingSecrets('3008', 'git_pillar');
