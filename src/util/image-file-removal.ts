import { quoteShellWord } from '../model/quote.ts';

/**
 * Formats the command with which a user can remove a file from an unmounted ext filesystem, for a hint.
 * See steps/copy-into-image.sh for the quirks of e2fsprogs that it works around.
 * @param filesystem - the image's path, optionally followed by `?offset=BYTES`
 */
export function formatImageFileRemoval(filesystem: string, path: string): string {
  const target = quoteShellWord(filesystem);
  const debugfs = (request: string) => `debugfs -w -R ${quoteShellWord(request)} ${target}`;
  // Replay the journal first, or it could restore the file.
  const replayJournal = [`e2fsck -p ${target} 2> /dev/null`, debugfs('feature -needs_recovery')];
  return [...replayJournal, debugfs(`rm "${path}"`), `e2fsck -fy ${target}`].join('; ');
}
