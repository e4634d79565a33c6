// Every example of each command. Some build on the first ones, so those run here again.
import './stack.long.test.ts';
