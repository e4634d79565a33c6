import { describe } from 'node:test';
import { defineTeamServiceTests } from './teams-suite.ts';

describe("a team's services", () => defineTeamServiceTests(async () => ({})));
