/*
 * Writes archives in the format of GNU tar (tar(5)), which has no limit on the length of names or the size of files.
 * All members belong to root.
 */

/** A file, a directory or a symbolic link in an archive. */
export interface Member {
  /** A relative path. */
  readonly name: string;
  readonly kind: 'file' | 'directory' | 'link';
  /** The permission bits. */
  readonly mode: number;
  /** The bytes that follow the header: the length of a file, else 0. */
  readonly size: number;
  /** The time of the last write, in seconds since 1970. */
  readonly modified: number;
  /** Where a link leads. */
  readonly target?: string;
}

const block = 512;
const longestName = 100;
const typeFlags = { file: '0', link: '2', directory: '5' };

/** The zeros after `size` bytes that fill their last block. */
export const tarPadding = (size: number): Buffer => Buffer.alloc((block - (size % block)) % block);

/** The end of an archive. */
export const tarEnd = (): Buffer => Buffer.alloc(2 * block);

/** What comes before the content of a member. */
export function tarHeader(member: Member): Buffer {
  const { name, target = '', kind } = member;
  return Buffer.concat([...longName('K', target), ...longName('L', name), headerBlock(typeFlags[kind], member)]);
}

/** A member of its own carries a name that is too long for the header. */
function longName(typeFlag: string, name: string): readonly Buffer[] {
  const bytes = Buffer.from(`${name}\0`);
  if (bytes.length <= longestName) return [];
  const header = headerBlock(typeFlag, { name: '././@LongLink', mode: 0, size: bytes.length, modified: 0 });
  return [header, bytes, tarPadding(bytes.length)];
}

function headerBlock(typeFlag: string, { name, mode, size, modified, target = '' }: Omit<Member, 'kind'>): Buffer {
  const header = Buffer.alloc(block);
  const writeNumber = (value: number, at: number, length: number) => {
    const digits = value.toString(8).padStart(length - 1, '0');
    if (digits.length < length) return header.write(digits, at);
    // A set first bit means that the field has a binary number. Files need this from 8 GiB on.
    header.writeUInt8(0x80, at);
    return header.writeBigUInt64BE(BigInt(value), at + length - 8);
  };
  header.write(name, 0, longestName);
  writeNumber(mode, 100, 8);
  writeNumber(0, 108, 8);
  writeNumber(0, 116, 8);
  writeNumber(size, 124, 12);
  writeNumber(Math.max(0, Math.floor(modified)), 136, 12);
  header.write(typeFlag, 156);
  header.write(target, 157, longestName);
  header.write('ustar  ', 257);
  // The checksum counts its own field as blanks.
  header.fill(' ', 148, 156);
  const checksum = header.reduce((sum, byte) => sum + byte, 0);
  writeNumber(checksum, 148, 8);
  return header;
}
