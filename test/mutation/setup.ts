// A mutant of LAB_INTERRUPT's code may kill its own process. That must fail a test, and not end Stryker's worker.
process.kill = () => {
  throw new Error('a mutant tried to kill a process');
};
