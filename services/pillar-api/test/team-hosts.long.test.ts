import { describe } from 'node:test';
import { defineTeamHostTests } from './team-hosts-suite.ts';

describe('hosts, collections and tasks in teams', () => defineTeamHostTests());
