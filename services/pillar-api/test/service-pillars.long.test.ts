import { describe } from 'node:test';
import { defineServicePillarTests } from './service-pillars-suite.ts';

describe("a service's pillars", () => defineServicePillarTests());
