namespace Loom.Jobs.Tests.Steps;

[JobKind("approve")]
internal sealed record Approval(string By);

[JobKind("withdraw")]
internal sealed record Withdrawal(string By);

[JobKind("purchase")]
internal sealed record Purchase(int Amount);
