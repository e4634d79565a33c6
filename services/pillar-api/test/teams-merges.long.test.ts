import { describe } from 'node:test';
import { defineTeamMergeTests } from './teams-merges-suite.ts';

describe('what a team sees of merges', () => defineTeamMergeTests());
