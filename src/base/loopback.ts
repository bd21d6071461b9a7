/** Recognises the names and addresses of the loopback interface. It resolves no name, so any other one counts as remote. */

/** Whether the host can be reached only from this machine. */
export function isLoopback(host: string): boolean {
  return /^(?:localhost|(?:0{0,4}:){2,7}0{0,3}1|(?:::ffff:)?127(?:\.\d{1,3}){3})$/i.test(host);
}
