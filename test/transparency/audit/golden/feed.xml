<?xml version="1.0" encoding="utf-8"?>
<feed xmlns="http://www.w3.org/2005/Atom">
<id>urn:uuid:d50769f7-df70-842d-89e8-300079680493</id>
<title>Evidence of the fleets of example.org/vault</title>
<updated>2026-06-15T12:00:00Z</updated>
<author><name>example.org/vault</name></author>
<link rel="alternate" type="text/html" href="index.html"/>
<entry>
<id>urn:uuid:387e55f4-634a-8b9f-8c50-3a4cccc21539</id>
<title>Entry 1 of example.org/vault</title>
<updated>2026-06-15T12:00:00Z</updated>
<link rel="alternate" type="text/html" href="2026-06-15-entry-1/index.html"/>
<content type="text">SHA-256 of the list of files: 387e55f4634a9b9f4c503a4cccc215393b098e392e8c91dc502cae6d0164fd7c
Digest of the entry: 57451a782ab8f86fe54395c8a5b39e4cbe8c4d5cd09a29e866e05b6773c7e828
+ fleet</content>
</entry>
</feed>
