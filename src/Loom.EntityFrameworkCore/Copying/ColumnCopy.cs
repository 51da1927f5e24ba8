using Microsoft.EntityFrameworkCore.Metadata;

namespace Loom.EntityFrameworkCore.Copying;

/// <summary>A column of the source, and the column of the target that gets its values.</summary>
internal sealed class ColumnCopy
{
    private readonly Func<object?, object?> convert;
    private readonly Func<object, object> fit;
    private readonly Func<object, string> textOf;
    private bool hasLoss;

    public ColumnCopy(IColumn from, IColumn to, CopyEnd target)
    {
        From = from;
        To = to;
        ValueConversion values = new(target, () => hasLoss = true);
        convert =
            from.JsonElement is { } read && to.JsonElement is { } written && from.PropertyMappings.Count == 0
                ? new DocumentConversion(values).Of(read, written)
                : values.OfStored(from.StoreTypeMapping, to.StoreTypeMapping);
        fit = values.Noting(target.FitOf(to));
        textOf = target.TextOf(to);
    }

    public IColumn From { get; }

    public IColumn To { get; }

    /// <summary>The number of values that <see cref="Convert"/> has rounded since this was last set.</summary>
    public long Losses { get; set; }

    /// <summary>Returns the value that the target must hold for a stored value of the source.</summary>
    public object? Convert(object? stored)
    {
        hasLoss = false;
        object? value = Fit(convert(stored));
        Losses += hasLoss ? 1 : 0;
        return value;
    }

    public object? Fit(object? value) => value is null ? null : fit(value);

    /// <summary>Returns the text by which a value of the target is compared.</summary>
    public string? TextOf(object? value) => value is null ? null : textOf(value);

    public override string ToString() => $"{From.Table.SchemaQualifiedName}.{From.Name}";
}
