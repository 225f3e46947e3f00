// Package xmlbody reads and writes the XML bodies of S3 operations.
//
// What is read is bounded in size, depth, elements and attributes. It has no document type, no entities of its own and nothing that a reader would have to fetch. An
// element that an operation does not know is refused by name: it might be a condition. Namespaces are not looked at, since
// clients send them or not.
//
// What is written is appended by hand, which a listing of a thousand keys is worth. Values are what clients parse: times
// in UTC with milliseconds, entity tags in quotes.
package xmlbody
