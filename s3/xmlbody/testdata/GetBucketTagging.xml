<?xml version="1.0" encoding="UTF-8"?>
<Tagging xmlns="http://s3.amazonaws.com/doc/2006-03-01/"><TagSet><Tag><Key>a&lt;</Key><Value>b&amp;</Value></Tag><Tag><Key>c</Key><Value></Value></Tag></TagSet></Tagging>
