import { defineModelTest } from './model/suite.ts';

defineModelTest();
