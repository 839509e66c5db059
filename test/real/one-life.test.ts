import { oneLife } from './one-life.ts';

oneLife('container');
