// The same on MongoDB.
import './side-doors.long.test.ts';
