using Loom.Jobs;

namespace Loom.Analyzers.Tests.Support;

/// <summary>The signal that a story sends with "send".</summary>
[JobKind("message")]
public sealed record Message(string Text);
