namespace Loom.Core.Model;

/// <summary>Why C# would throw where a term computes null.</summary>
internal enum ArithmeticFailure
{
    None,
    DivideByZero,

    /// <summary>The result does not fit its type, or is no date.</summary>
    Overflow,
}
