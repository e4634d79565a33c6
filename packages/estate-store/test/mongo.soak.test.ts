// The same suite on a replica set of three members.
import './mongo.long.test.ts';
