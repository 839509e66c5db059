import { invalidInput } from '../model/errors.ts';
import type { LabContext } from './open.ts';

/**
 * Refuses a command that the simulator cannot serve.
 * @param limitation - completes the sentence "a simulated host …"
 * @throws InvalidInputError
 */
export function assertNotSimulated({ isSimulated }: LabContext, command: string, limitation: string): void {
  if (isSimulated)
    throw invalidInput(
      command,
      `a simulated host ${limitation}`,
      'to create a lab with real guests, run: lab up --host sandbox',
    );
}
