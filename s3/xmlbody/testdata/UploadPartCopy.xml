<?xml version="1.0" encoding="UTF-8"?>
<CopyPartResult xmlns="http://s3.amazonaws.com/doc/2006-03-01/"><LastModified>2026-12-18T11:00:00.005Z</LastModified><ETag>&quot;e&quot;</ETag></CopyPartResult>
