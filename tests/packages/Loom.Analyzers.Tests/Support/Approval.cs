using Loom.Jobs;

namespace Loom.Analyzers.Tests.Support;

/// <summary>The signal that a story sends with "approve".</summary>
[JobKind("approve")]
public sealed record Approval(string By);
