import { forgetSecrets } from '../src/model/secrets.ts';

// Runs before each test file. Files share a worker, and one file's password must not be masked in another's output.
forgetSecrets();
