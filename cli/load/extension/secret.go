package extension

// GenerateKey has the managers create the value of a secret.
const GenerateKey = "x-generate"

// Secret declares the extensions of a top-level secret.
func Secret(isGenerated *bool) []Key {
	return []Key{key(GenerateKey, "Create a random value once, and keep it for the stack's data", boolean(isGenerated))}
}
