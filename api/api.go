// Package api declares the types of shoal's HTTP API: the bodies of /shoal/v1 and
// the fields that shoal adds to Docker's objects. Servers and clients share them.
//
// Go field names are JSON keys, and some of these types are stored in the Raft
// log. Never rename or reorder a field.
package api

// Versions of the Docker API that are spoken. The highest is that of the types
// and the client that shoal is built with; the lowest is what Docker still
// spoke in the 20.10 days.
const (
	MaxVersion = "1.51"
	MinVersion = "1.24"
)

// ImageUploadPath stores an image on the manager that receives the request.
const ImageUploadPath = "/shoal/v1/images/upload"

// ImageOfferPath reports what the manager that receives the request lacks of an image.
const ImageOfferPath = "/shoal/v1/images/offer"

// ImageAdoptPath lets an image expire that was built on the manager that receives the request.
const ImageAdoptPath = "/shoal/v1/images/adopt"

// RequestHeader lets a client repeat a write whose answer it never got: the
// same request under the same id is carried out once.
const RequestHeader = "X-Shoal-Request"

// LevelHeader has the feature level whose fields a client knows. A shoal command below the cluster's level may not write.
const LevelHeader = "X-Shoal-Level"

// FeatureLevel is the highest feature level of the fields in this package and those below it.
const FeatureLevel = 6

// OldestLevel is the feature level of the last release. Nodes of this version work beside no earlier one.
const OldestLevel = 5

// RepeatedHeader says that the same request was sent before, and may still be
// under way: refusing this one must refuse that one too.
const RepeatedHeader = "X-Shoal-Repeated"
