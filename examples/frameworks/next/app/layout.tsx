import type { ReactNode } from "react";
import "./page.css";

export const metadata = { title: "Shop", icons: "data:," };

export default function Layout({ children }: { children: ReactNode }) {
  return (
    <html lang="en">
      <body>
        <h1>Your orders</h1>
        {children}
      </body>
    </html>
  );
}
