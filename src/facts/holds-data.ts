import type { Reader } from '../model/host.ts';

/** Partition tables and file systems have their headers within this many bytes. */
const compared = 10 * 1024 ** 2;

/** Whether an image contains anything. Its used space does not tell, because the cookbook's dd writes zeros. */
export async function holdsData(host: Reader, image: string): Promise<boolean> {
  const stat = await host.stat(image);
  if (!stat || stat.allocated === 0) return false;
  return (await host.read(['cmp', '-n', String(Math.min(compared, stat.size)), image, '/dev/zero'])).code !== 0;
}
