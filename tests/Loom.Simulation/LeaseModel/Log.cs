using System.Numerics;

namespace Loom.Simulation.LeaseModel;

/// <summary>
/// Up to four entries of four bits each: the term, and whether the entry is the scenario's next configuration.
/// Index 0 is the committed start of term 1, with the first configuration.
/// </summary>
internal readonly record struct Log(ushort Bits)
{
    public const int Capacity = 4;

    private const int ConfigurationBit = 8;
    private const int ConfigurationBits = 0x8888;

    public int Length => (35 - BitOperations.LeadingZeroCount((uint)Bits)) / 4;

    public int LastTerm => TermAt(Length);

    /// <summary>The place of the newest configuration in <see cref="Scenario.Configurations"/>.</summary>
    public int Configuration => BitOperations.PopCount((uint)(Bits & ConfigurationBits));

    public int ConfigurationIndex => new Log((ushort)(Bits & ConfigurationBits)).Length;

    public int TermAt(int index) => index == 0 ? 1 : (Bits >> (4 * (index - 1))) & (ConfigurationBit - 1);

    public Log Prefix(int length) => new((ushort)(Bits & ((1 << (4 * length)) - 1)));

    public bool StartsWith(Log other) => Prefix(other.Length) == other;

    public bool IsUpToDateWith(Log other) =>
        LastTerm > other.LastTerm || (LastTerm == other.LastTerm && Length >= other.Length);

    public Log Append(int term, bool isConfiguration = false) =>
        new((ushort)(Bits | ((term | (isConfiguration ? ConfigurationBit : 0)) << (4 * Length))));
}
