/** Lines that tell of no trouble, and the exit reason, which is a part of the result already. */
const aside = /^(INFO|DEBUG):|^ocf-exit-reason:/;
const complaint = /error|fail|fatal|cannot|can't|could ?n[o']t|unable|denied|refused|no such|not found|invalid/i;

/**
 * The lines of an agent's output that most likely tell why it failed: at most two. They are the first and the last
 * complaint, because a script prints the cause first, and a traceback prints it last.
 * @param result what the reader knows already. No line repeats it
 */
export function tellingLines(output: string, result = ''): readonly string[] {
  const lines = output
    .split('\n')
    .map((line) => line.trim())
    .filter((line) => line !== '' && !aside.test(line) && !result.includes(`(${line.replace(/^ERROR: /, '')})`));
  const complaints = lines.filter((line) => complaint.test(line));
  if (complaints.length === 0) return lines.slice(-1);
  return [...new Set([...complaints.slice(0, 1), ...complaints.slice(-1)])];
}
