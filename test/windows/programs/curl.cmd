@node "%~dp0curl.mjs" %*
