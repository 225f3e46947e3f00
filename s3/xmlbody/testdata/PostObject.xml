<?xml version="1.0" encoding="UTF-8"?>
<PostResponse xmlns="http://s3.amazonaws.com/doc/2006-03-01/"><Location>http://localhost:8333/photos/a</Location><Bucket>photos</Bucket><Key>a</Key><ETag>&quot;e&quot;</ETag></PostResponse>
