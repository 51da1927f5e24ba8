using Loom.Core.Model;

namespace Loom.Store.Model;

/// <summary>An authentication token that is in use: its digest, and what the members know about it.</summary>
internal readonly record struct TokenUse(ReadOnlyMemory<byte> Digest, KnownToken Token);
