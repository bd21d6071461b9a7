import type { ReactNode } from "react";

export const metadata = { title: "Shop", icons: "data:," };

export default function Layout({ children }: { children: ReactNode }) {
  return (
    <html lang="en">
      <body
        style={{
          font: "16px/1.8 system-ui, sans-serif",
          maxWidth: "32rem",
          margin: "3rem auto",
        }}
      >
        <h1>Your orders</h1>
        {children}
      </body>
    </html>
  );
}
