import { describe } from 'node:test';
import { testTeamFiles } from './team-files-suite.ts';

describe("a team's repository, on SQLite", () => testTeamFiles(async () => ({})));
