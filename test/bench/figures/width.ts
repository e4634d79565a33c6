import type { BenchFigure } from '../figure.ts';
import { measureWidth } from '../width/measure-width.ts';

export const widthFigure: BenchFigure = {
  name: 'width',
  about: 'every command and the console in an untidy estate, with 1,000 and 10,000 minions',
  measure: (options) => measureWidth('sqlite', options),
};
