/** File in the data directory that contains the path of a running node's control socket (control-socket.ts). */
export const controlFileName = "maceken.control";
