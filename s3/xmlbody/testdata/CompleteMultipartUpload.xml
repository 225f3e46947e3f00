<?xml version="1.0" encoding="UTF-8"?>
<CompleteMultipartUploadResult xmlns="http://s3.amazonaws.com/doc/2006-03-01/"><Location>http://localhost:8333/photos/a</Location><Bucket>photos</Bucket><Key>a</Key><ETag>&quot;e-2&quot;</ETag><ChecksumCRC32>NhCmhg==-2</ChecksumCRC32><ChecksumType>COMPOSITE</ChecksumType></CompleteMultipartUploadResult>
