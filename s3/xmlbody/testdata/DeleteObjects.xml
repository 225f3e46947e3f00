<?xml version="1.0" encoding="UTF-8"?>
<DeleteResult xmlns="http://s3.amazonaws.com/doc/2006-03-01/"><Deleted><Key>a</Key></Deleted><Error><Key>b</Key><VersionId>null</VersionId><Code>PreconditionFailed</Code><Message>At least one of the pre-conditions you specified did not hold.</Message></Error></DeleteResult>
