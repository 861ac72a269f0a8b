module ottla/serializers

go 1.27.0

require (
	github.com/twmb/avro v1.12.1
	github.com/twmb/franz-go/pkg/sr v1.10.1
	google.golang.org/protobuf v1.36.12
)
