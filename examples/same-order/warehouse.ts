/** An API in which each call may be repeated: it knows the order. */
const call = async (action: string, order: string, item = ""): Promise<string> => {
  const response = await fetch(`https://warehouse.example/${action}/${order}/${item}`, { method: "PUT" });
  if (!response.ok) throw new Error(`status ${response.status}`);
  return await response.text();
};
export const reserve = (order: string, item: string) => call("reserve", order, item);
export const ship = (order: string) => call("ship", order);
export const release = (order: string) => call("release", order);
