using System.Collections;
using System.Data.Common;
using System.Diagnostics.CodeAnalysis;
using Loom.EntityFrameworkCore.Model;
using Loom.EntityFrameworkCore.Planning;

namespace Loom.EntityFrameworkCore.Ado;

/// <summary>Gives the rows of a query to EF Core.</summary>
[SuppressMessage("Design", "CA1010", Justification = "The base class has the interface.")]
internal sealed class RowReader(Plan plan, RowBatches batches, List<object?[]> batch) : DbDataReader
{
    private int position = -1;
    private bool isClosed;

    public override bool HasRows { get; } = batch.Count > 0;

    public override int Depth => 0;

    public override int FieldCount => plan.Names.Length;

    public override bool IsClosed => isClosed;

    public override int RecordsAffected => -1;

    public override object this[int ordinal] => GetValue(ordinal);

    public override object this[string name] => GetValue(GetOrdinal(name));

    public override bool Read() => ++position < batch.Count || (!batches.HasEnded && NextBatchAsync(default).Block());

    public override Task<bool> ReadAsync(CancellationToken cancellationToken) =>
        cancellationToken.IsCancellationRequested ? Task.FromCanceled<bool>(cancellationToken)
        : ++position < batch.Count || batches.HasEnded ? Task.FromResult(position < batch.Count)
        : NextBatchAsync(cancellationToken);

    public override bool NextResult() => false;

    public override void Close()
    {
        isClosed = true;
        batches.Dispose();
    }

    public override T GetFieldValue<T>(int ordinal) =>
        batch[position][ordinal] switch
        {
            // The application may change an array, and several rows may share it.
            byte[] bytes => (T)bytes.Clone(),
            T same => same,
            null => throw UnexpectedNull(plan.RequiredColumns[ordinal]),
            var other => (T)Cast(other, typeof(T)),
        };

    public override bool IsDBNull(int ordinal) => batch[position][ordinal] is null;

    public override object GetValue(int ordinal) => batch[position][ordinal] ?? DBNull.Value;

    public override int GetValues(object[] values)
    {
        int count = Math.Min(values.Length, FieldCount);
        for (int i = 0; i < count; i++)
        {
            values[i] = GetValue(i);
        }

        return count;
    }

    public override string GetName(int ordinal) => plan.Names[ordinal];

    public override int GetOrdinal(string name) => Array.IndexOf(plan.Names, name);

    public override Type GetFieldType(int ordinal) => plan.Types[ordinal];

    public override string GetDataTypeName(int ordinal) => plan.Types[ordinal].Name;

    public override bool GetBoolean(int ordinal) => GetFieldValue<bool>(ordinal);

    public override byte GetByte(int ordinal) => GetFieldValue<byte>(ordinal);

    public override char GetChar(int ordinal) => GetFieldValue<char>(ordinal);

    public override DateTime GetDateTime(int ordinal) => GetFieldValue<DateTime>(ordinal);

    public override decimal GetDecimal(int ordinal) => GetFieldValue<decimal>(ordinal);

    public override double GetDouble(int ordinal) => GetFieldValue<double>(ordinal);

    public override float GetFloat(int ordinal) => GetFieldValue<float>(ordinal);

    public override Guid GetGuid(int ordinal) => GetFieldValue<Guid>(ordinal);

    public override short GetInt16(int ordinal) => GetFieldValue<short>(ordinal);

    public override int GetInt32(int ordinal) => GetFieldValue<int>(ordinal);

    public override long GetInt64(int ordinal) => GetFieldValue<long>(ordinal);

    public override string GetString(int ordinal) => GetFieldValue<string>(ordinal);

    public override long GetBytes(int ordinal, long dataOffset, byte[]? buffer, int bufferOffset, int length) =>
        Copy(GetFieldValue<byte[]>(ordinal), dataOffset, buffer, bufferOffset, length);

    public override long GetChars(int ordinal, long dataOffset, char[]? buffer, int bufferOffset, int length) =>
        Copy(GetString(ordinal), dataOffset, buffer, bufferOffset, length);

    public override IEnumerator GetEnumerator() => new DbEnumerator(this);

    private static int Copy<T>(ReadOnlySpan<T> all, long start, T[]? buffer, int offset, int length)
    {
        if (buffer is null)
        {
            return all.Length;
        }

        ReadOnlySpan<T> part = all[(int)Math.Min(start, all.Length)..(int)Math.Min(start + length, all.Length)];
        part.CopyTo(buffer.AsSpan(offset));
        return part.Length;
    }

    private static InvalidOperationException UnexpectedNull(string? column) =>
        new(
            column is null
                ? "Nullable object must have a value."
                : $"The column {column} is null in a row, and this model requires it. A release in which it is optional has probably written that row. Finish the deployment of that release, or give the row a value."
        );

    private static object Cast(object value, Type type)
    {
        try
        {
            return Values.Cast(value, type);
        }
        catch (OverflowException overflow)
        {
            throw DbErrors.OfComputation(overflow)!;
        }
    }

    private async Task<bool> NextBatchAsync(CancellationToken ct)
    {
        batch = await DbErrors.TranslateAsync(() => batches.NextAsync(plan, ct).AsTask()).ConfigureAwait(false);
        position = 0;
        return batch.Count > 0;
    }
}
