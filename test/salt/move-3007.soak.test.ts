// The same move, from Salt 3007.
import './move.long.test.ts';
