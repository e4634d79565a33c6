import type { BenchFigure } from '../figure.ts';
import { measureWidth } from '../width/measure-width.ts';

export const widthMongoFigure: BenchFigure = {
  name: 'width-mongo',
  about: 'the same as width, on MongoDB',
  measure: (options) => measureWidth('mongo', options),
};
