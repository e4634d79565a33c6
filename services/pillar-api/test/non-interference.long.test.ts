import { describe } from 'node:test';
import { defineNonInterferenceTests } from './non-interference/suite.ts';

describe("a team can't reach another's records", () => defineNonInterferenceTests());
