import { describe } from 'node:test';
import { definePillarAccessTests } from './pillar-access-suite.ts';

describe('who can read a secret', () => definePillarAccessTests());
