<?xml version="1.0" encoding="utf-8"?>
<feed xmlns="http://www.w3.org/2005/Atom">
<id>urn:uuid:d50769f7-df70-842d-89e8-300079680493</id>
<title>Evidence of the fleets of example.org/vault</title>
<updated>2026-06-15T12:00:00Z</updated>
<author><name>example.org/vault</name></author>
<link rel="alternate" type="text/html" href="index.html"/>
<entry>
<id>urn:uuid:93d3f2b1-ce1d-80a5-88a1-c106cd6b3a93</id>
<title>Entry 1 of example.org/vault</title>
<updated>2026-06-15T12:00:00Z</updated>
<link rel="alternate" type="text/html" href="2026-06-15-entry-1/index.html"/>
<content type="text">SHA-256 of the list of files: 93d3f2b1ce1d60a588a1c106cd6b3a934a0045eea8a86f7e81bfdd0a2a326891
Digest of the entry: 57451a782ab8f86fe54395c8a5b39e4cbe8c4d5cd09a29e866e05b6773c7e828
+ fleet</content>
</entry>
</feed>
